"""randomness"""
