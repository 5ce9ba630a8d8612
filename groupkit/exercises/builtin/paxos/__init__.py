"""paxos"""
