# shellcheck shell=bash
# What the scripts of the local cluster share. `cluster` describes the whole.
#
# Addresses: 10.90.0.1 is the control plane, 10.90.0.1N is node N, 10.91.N.0/24 are its pods, and 10.96.0.0/16 are Services.
folder=$(dirname "$(readlink -f "$0")")
PATH=$(readlink -m "$folder/../../../../.build/kubernetes/bin"):$PATH:/usr/sbin:/sbin
export KUBECACHEDIR=$STATE/cache
controllers="cpu cpuacct cpuset memory devices freezer blkio pids"

fail() { echo "local-kubernetes: $*" >&2; exit 1; }

await() { # SECONDS COMMAND...
    local end=$((SECONDS + $1))
    shift
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < end)) || fail "timeout: $* (the logs are in $STATE/log)"
        sleep 1
    done
}

enter_cgroups() { # NAME: moves this shell into a new child of each of its cgroups, and prints their paths
    local controller parent
    for controller in $controllers; do
        parent=/sys/fs/cgroup/$controller$(awk -F: -v c="$controller" '$2 == c { print $3 }' /proc/self/cgroup)
        mkdir -p "$parent/$1"
        if [ "$controller" = cpuset ]; then
            cat "$parent/cpuset.cpus" >"$parent/$1/cpuset.cpus"
            cat "$parent/cpuset.mems" >"$parent/$1/cpuset.mems"
        fi
        echo 0 >"$parent/$1/cgroup.procs"
        echo "$parent/$1"
    done
}

confine() { # In new mount, network and cgroup namespaces: shows only our cgroups, and protects the kernel's settings.
    local controller
    umount -R -l /sys
    mount -t sysfs sysfs /sys
    mount -o remount,bind,ro /sys
    mount -t tmpfs tmpfs /sys/fs/cgroup
    for controller in $controllers; do
        mkdir "/sys/fs/cgroup/$controller"
        mount -t cgroup -o "$controller" cgroup "/sys/fs/cgroup/$controller"
    done
    mount --bind /proc/sys /proc/sys
    mount --bind /proc/sys/net /proc/sys/net
    mount -o remount,bind,ro /proc/sys
    mount -t tmpfs tmpfs /run
    ip link set lo up
    echo 1 >/proc/sys/net/ipv4/ip_forward
}
