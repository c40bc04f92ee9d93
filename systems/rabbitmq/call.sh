#!/bin/sh
# Evaluates an Erlang expression in the server: call.sh NODE COOKIE EXPRESSION. Unlike rabbitmqctl, erl_call starts no
# virtual machine. Status 75 means "not now, or unsure".
answer=$(echo "$3." | timeout 3 erl_call -sname "rabbit@$1" -c "$2" -e)
echo "$answer"
[ "$answer" = "{ok, ok}" ] || exit 75
