shop:
  target: example
  outputs:
    example: {type: duckdb, path: shop.duckdb}
