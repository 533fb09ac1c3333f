"""Ports for servers that cannot choose their own. As a program, it prints one."""

import random
import socket

_reservations = []


def free_port():
    """Returns a TCP port on loopback, and reserves it until this process ends.

    It is below the range from which the system gives ports to clients and to listeners on port 0. Suites that run side by side
    keep apart by holding the UDP port of the same number.
    """
    while True:
        address = ("127.0.0.1", random.SystemRandom().randrange(20000, 32000))
        reservation = socket.socket(type=socket.SOCK_DGRAM)
        try:
            reservation.bind(address)
            with socket.socket() as probe:
                probe.bind(address)
        except OSError:
            reservation.close()
        else:
            _reservations.append(reservation)
            return address[1]


def listens(port):
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", port)) == 0


if __name__ == "__main__":
    print(free_port())
