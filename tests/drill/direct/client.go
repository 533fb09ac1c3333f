// A static program that ignores proxy variables and loads no hook. It posts to a URL and prints the status.
package main

import (
	"fmt"
	"net/http"
	"os"
)

func main() {
	client := http.Client{Transport: &http.Transport{Proxy: nil}}
	response, err := client.Post(os.Args[1], "text/plain", nil)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(response.StatusCode)
}
