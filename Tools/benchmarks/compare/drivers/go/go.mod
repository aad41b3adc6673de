// The libraries come from GOPATH: see ../../with-libraries. This file enables import paths with a major version.
module driver

go 1.25
