package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/stripe/stripe-go/v82"
	"github.com/stripe/stripe-go/v82/webhook"
)

// Without arguments, prints the SDK's API version. With FOLDER SECRET URL, verifies each saved event with the default checks.
func events(args []string, report func(string, ...string)) {
	if len(args) == 0 {
		fmt.Println(stripe.APIVersion)
		return
	}
	for _, file := range must(filepath.Glob(filepath.Join(args[0], "*.json"))) {
		stem := strings.TrimSuffix(file, ".json")
		name := filepath.Base(stem)
		event, err := webhook.ConstructEvent(must(os.ReadFile(file)), string(must(os.ReadFile(stem+".signature"))), args[1])
		switch {
		case err != nil:
			report("event "+name, err.Error())
		case string(event.Type) != name || event.GetObjectValue("metadata", "order") != "17":
			report("event "+name, "it has another type or other metadata")
		default:
			report("event " + name)
		}
	}
}
