# ackdrop, and the network that its clients join.
#
#   docker compose -f docker/compose.yaml up --wait
#
# A client inside the network `ackdrop` reaches http://ackdrop:8080, https://ackdrop:8443, smtp://ackdrop:1025 and smtps://ackdrop:1465,
# and every fault is exact there. A published port goes through Docker's port proxy, which ends TCP itself: there a reset may arrive as
# an ordinary close. So let the software under test join the network, from its own compose file:
#
#   services:
#     worker:
#       networks: [ackdrop]
#   networks:
#     ackdrop: {external: true}
#
# Variables, all optional: IMAGE; HTTP_PORT, HTTPS_PORT, SMTP_PORT, SMTPS_PORT of this machine (0 takes a free one); NETWORK, the
# network's name; ACKDROP_ADMIN_TOKEN; ACKDROP_BROWSER_URL, such as http://localhost:8080, for links that a browser outside the network opens.

services:
  ackdrop:
    image: ${IMAGE:-ackdrop:latest}
    build:
      context: ..
      dockerfile: docker/Dockerfile
    environment:
      ACKDROP_ADMIN_TOKEN: ${ACKDROP_ADMIN_TOKEN:-}
      ACKDROP_BROWSER_URL: ${ACKDROP_BROWSER_URL:-}
    ports:
      - 127.0.0.1:${HTTP_PORT:-8080}:8080
      - 127.0.0.1:${HTTPS_PORT:-8443}:8443
      - 127.0.0.1:${SMTP_PORT:-1025}:1025
      - 127.0.0.1:${SMTPS_PORT:-1465}:1465
    networks: [clients]
    volumes: [ca:/ca]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

networks:
  clients:
    name: ${NETWORK:-ackdrop}

volumes:
  ca:
