# Servers for `--source host`, on systems without apt. See docs/reference/servers.md.
#
#   micromamba create --file environment.yml
#   micromamba run --name spillway spillway run steady --source host
#
# Tested on linux-64. RabbitMQ 4.2 has everything but the delayed-retry strategy, and needs Erlang 26 or 27.
name: spillway
channels: [conda-forge, nodefaults]
dependencies:
  - rabbitmq-server=4.2.5
  - erlang=27.3.4
  - postgresql=18.6
  - prometheus=2.34.0
