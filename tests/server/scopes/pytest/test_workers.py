"""Run without a suite: the first worker starts it. One worker dies in the middle."""

import os
import signal
import subprocess
import sys
import time

import pytest

PROGRAM = "import requests; requests.post('https://slack.com/api/chat.postMessage', json={'channel': 'C1', 'text': 'paid'})"


@pytest.mark.parametrize("number", range(16))
def test_workers_share_a_suite(ackdrop, number):
    with open(os.environ["SEEN"], "a") as seen:
        seen.write(ackdrop.url + "\n")
    if number == 5:
        os.kill(os.getpid(), signal.SIGKILL)
    time.sleep(float(os.environ.get("PAUSE", "0.1")))


def test_a_program_is_led_to_the_scope_of_its_test(ackdrop):
    subprocess.run([sys.executable, "-c", PROGRAM], env={**os.environ, **ackdrop.env}, check=True)
    ackdrop.expect("slack.message == 1", "accepted == 1")
    with pytest.raises(AssertionError, match="expected exactly 2, counted 1"):
        ackdrop.expect("slack.message == 2", timeout="1ms")
    with pytest.raises(ValueError, match="did you mean `slack.message`"):
        ackdrop.count("slack.mesage")
