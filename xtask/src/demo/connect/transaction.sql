-- One transaction for pgbench. Most orders never change again, so that a later change cannot hide a lost one.
\set customer random(1, 100)
\set cents random(1, 99999)
begin;
insert into orders (customer, amount, is_paid, placed) values (:customer, :cents / 100.0, false, now());
update customers set balance = balance + :cents / 100.0 where id = :customer;
update orders set is_paid = true where id = currval('orders_id_seq') - 10 and :cents % 4 = 0;
delete from orders where id = currval('orders_id_seq') - 20 and :cents % 10 = 1;
commit;
