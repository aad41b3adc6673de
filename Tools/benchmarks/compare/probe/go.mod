// The libraries come from GOPATH: see ../with-libraries. This file enables import paths with a major version.
module probe

go 1.25
