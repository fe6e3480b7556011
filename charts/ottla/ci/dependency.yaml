# The values that a parent chart passes to its dependency.
enabled: true
global:
  team: shop
