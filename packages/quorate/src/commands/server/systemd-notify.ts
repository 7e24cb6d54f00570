import { execFile } from 'node:child_process';

/**
 * A unit of `Type=notify`, as those for etcd are, is stopped again unless its process says that it has started. Node.js has no datagram sockets in the file
 * system, so systemd's own program says it; systemd listens to that with `NotifyAccess=all`, and shows nobody whether it does. Never rejects.
 */
export function tellSystemd(environment: NodeJS.ProcessEnv, say: (text: string) => void): Promise<void> {
  if (!environment['NOTIFY_SOCKET']) return Promise.resolve();
  return new Promise((resolve) => {
    execFile('systemd-notify', ['--ready'], { env: environment }, (error) => {
      say(
        error === null
          ? 'systemd is told that the node has started: it hears that in a unit with NotifyAccess=all'
          : `systemd cannot be told that the node has started: give the unit Type=simple (${error.message.trim()})`,
      );
      resolve();
    });
  });
}
