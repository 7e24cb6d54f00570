# Routes port 8080 to the services in Quorate's registry that have these tags:
#
#   traefik.enable=true
#   traefik.http.routers.orders.rule=PathPrefix(`/orders`)
#
# Run it with: traefik --configFile deploy/traefik/traefik.yaml
global:
  checkNewVersion: false
  sendAnonymousUsage: false

entryPoints:
  web:
    address: 127.0.0.1:8080

providers:
  # The default of two seconds would use up most of an instance's drainMs.
  providersThrottleDuration: 200ms
  consulCatalog:
    endpoint:
      address: 127.0.0.1:7416
    exposedByDefault: false
    # Use blocking queries, instead of polling every 15 seconds.
    watch: true
    # Let the node answer while the cluster has no leader.
    stale: true
