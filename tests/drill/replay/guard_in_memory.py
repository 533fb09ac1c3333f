"""Duplicate: a server that remembers its orders only in memory, and so announces one again after a restart."""

import http.server
import os
import sys
import urllib.request

announced = set()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        if self.path not in announced:
            announced.add(self.path)
            urllib.request.urlopen(f"{os.environ['ACKDROP_URL']}/hooks/orders", self.path.encode()).close()
        self.send_response(204)
        self.end_headers()


http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
