"""Presses Buy for the user whose id is the argument, and prints the URL of the Checkout page."""

import sys
from urllib.request import urlopen

with urlopen("http://localhost:3000/buy", sys.argv[1].encode()) as response:
    print(response.read().decode())
