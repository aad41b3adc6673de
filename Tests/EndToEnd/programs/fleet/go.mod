module example.com/fleet

go 1.23

require leasehold.invalid/leasehold v0.4.0

replace leasehold.invalid/leasehold => ../../../../Tools/clients/go
