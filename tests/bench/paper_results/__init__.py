"""The experiments of tests/bench/paper. Each is a function that takes a Session."""
