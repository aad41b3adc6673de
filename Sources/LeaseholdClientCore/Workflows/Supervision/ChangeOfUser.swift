/// The programs that run a command as another user. Only root can kill the processes of that command.
package let programsThatChangeUser = ["sudo", "su", "runuser", "doas", "pkexec"]
