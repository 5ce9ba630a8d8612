"""waits"""
