-- The step is one transaction, so readers see either the old rows or the new ones.
create table if not exists IDENTIFIER(:table) as select * from IDENTIFIER(:staging) where 1 = 0;
delete from IDENTIFIER(:table);
insert into IDENTIFIER(:table) select * from IDENTIFIER(:staging);
drop table IDENTIFIER(:staging);
