"""Runs the checks of this folder, each against an ackdrop of its own."""

import metrics
import openapi
from runner import check, finish
from serving import Ackdrop

CHECKS = {
    "/metrics parses, and equals /_stats": metrics.check,
    "every call answers as /_openapi.json says": openapi.check,
}
for name, case in CHECKS.items():
    with Ackdrop("--hang-cap", "10s") as ackdrop:
        check(name, case, ackdrop)
finish()
