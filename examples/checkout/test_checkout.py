import smtplib

import pytest
from repaired import checkout


@pytest.mark.ackdrop(strict=True)
def test_a_retried_job_charges_once(ackdrop, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    ackdrop.use(monkeypatch)
    ackdrop.lose("smtp")
    with pytest.raises(smtplib.SMTPServerDisconnected):
        checkout("17")
    checkout("17")
    ackdrop.expect("stripe.charge == 1")
