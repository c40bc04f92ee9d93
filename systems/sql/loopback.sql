-- In namespaces and virtual worlds, MariaDB's clients come from other addresses than 127.0.0.1.
UPDATE mysql.global_priv SET Host = '127.%' WHERE Host = '127.0.0.1';
