module leasehold.invalid/load

go 1.25
