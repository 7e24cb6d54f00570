-- `shared.migration` of the first release. Do not edit: upgrade tests start from it.
create table if not exists quorate_fence (name varbinary(600) primary key, token bigint not null) engine = InnoDB;
create table if not exists quorate_lease (
  name varbinary(600) primary key, owner varbinary(24), token bigint not null, until bigint not null) engine = InnoDB;
create table if not exists quorate_record (
  name varbinary(600) primary key, value longblob not null, rev bigint not null) engine = InnoDB;
create table if not exists quorate_log (
  name varbinary(600), pos bigint, entry longblob not null, primary key (name, pos)) engine = InnoDB;
create table if not exists quorate_meter (name varbinary(600) primary key, tat bigint not null) engine = InnoDB;
create table if not exists quorate_quota (
  name varbinary(600), place int, free_at bigint not null, primary key (name, place), index free (name, free_at)) engine = InnoDB;
create table if not exists quorate_claim (place int primary key) engine = InnoDB;
create table if not exists quorate_outbox (
  seq bigint primary key auto_increment, name varbinary(600) not null, id binary(24) not null, word varbinary(600) not null,
  body longblob not null, sent_at timestamp not null default current_timestamp, pos bigint, why longblob, holds tinyint not null default 0,
  index next (name, pos), index held (name, holds, word)) engine = InnoDB;
create table if not exists quorate_outbox_number (name varbinary(600) primary key, last bigint not null) engine = InnoDB;
insert ignore into quorate_claim (place) select i from (with recursive n (i) as (select 0 union all select i + 1 from n where i < 99)
  select a.i * 100 + b.i as i from n a cross join n b) numbers;
