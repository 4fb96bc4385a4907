select region, sum(amount) as revenue
from {{ ref('orders') }}
where amount >= {{ var('minimum') }}
group by region
