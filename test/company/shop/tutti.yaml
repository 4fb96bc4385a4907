project:
  name: shop
  environments:
    pr-*:
      connections: {shop/dwh: shop/test-dwh, shop/landing: shop/landing}
