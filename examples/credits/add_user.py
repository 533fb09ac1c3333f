"""Adds the user whose id is the argument. The first call makes the database."""

import sqlite3
import sys
from contextlib import closing

with closing(sqlite3.connect("credits.db")) as database, database:
    database.execute("CREATE TABLE IF NOT EXISTS users (id TEXT PRIMARY KEY, credits INTEGER NOT NULL)")
    database.execute("CREATE TABLE IF NOT EXISTS payments (session_id TEXT PRIMARY KEY)")
    database.execute("INSERT INTO users VALUES (?, 0)", [sys.argv[1]])
