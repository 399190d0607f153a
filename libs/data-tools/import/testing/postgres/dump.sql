-- Wrote the files in this folder, with psql 15.
create table cart(id serial, household_id text, item_id text, position int, quantity numeric(6,2), unit text, is_ticked bool, note text, code text, tags text[], shop jsonb, due_at timestamptz, created_at timestamptz, updated_at timestamptz default '2025-01-01');
insert into cart(household_id,item_id,position,quantity,unit,is_ticked,note,code,tags,shop,due_at,created_at) values
('smith','rice',2,2.5,'kg',false,E'the "good" one,\nnot C:\\new','007','{dry,"long grain","a\"b"}','{"name":"Jo \"B\""}','2031-05-01 10:00+00','2024-01-05 13:04:05.123456+00'),
('jones','tea',1,1,'piece',true,null,'12','{}',null,null,'2024-07-06 20:15+00'),
('smith','milk',1,1200,'piece',true,'','Käse',null,null,null,'2024-03-17 08:00+00');
set timezone='Asia/Kolkata';
\copy cart to cart.csv csv header
\copy cart to cart-quoted.csv (format csv, header, force_quote *, delimiter ';')
\copy cart to cart.tsv (header)
\t on
\a
\o cart.jsonl
select row_to_json(cart) from cart;
