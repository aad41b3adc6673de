"""All rules of the client, without I/O, clocks or threads.

A driver calls `Core` from one thread, passes the time with each call, and performs the effects that it takes from it.
Other threads use only `Tenure`, and the attributes of an `Activity` that say so.
"""
