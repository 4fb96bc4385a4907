# A SQLite database in the working directory of each step, so the example leaves nothing behind.
connection: {name: airports, url: "sqlite:///./airports.db"}
