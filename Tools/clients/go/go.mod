module leasehold.invalid/leasehold

go 1.23
