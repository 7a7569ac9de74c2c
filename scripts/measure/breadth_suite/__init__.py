"""The rows of scripts/measure/breadth.py, and what measures them."""
