drop table if exists orders;
create table orders (region text, day text, amount integer);
insert into orders values ('north', '2026-01-05', 20), ('south', '2026-01-05', 15), ('west', '2026-01-05', 5), ('north', '2026-01-06', 20);
