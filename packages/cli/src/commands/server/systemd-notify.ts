import { execFile } from 'node:child_process';

/**
 * Reports readiness to systemd, which otherwise stops a `Type=notify` unit such as etcd's. Never rejects.
 *
 * Node.js has no Unix datagram sockets, so this runs `systemd-notify`. systemd accepts that only with
 * `NotifyAccess=all`, and does not reveal whether it did.
 */
export function notifySystemd(environment: NodeJS.ProcessEnv, say: (text: string) => void): Promise<void> {
  if (!environment['NOTIFY_SOCKET']) return Promise.resolve();
  return new Promise((resolve) => {
    execFile('systemd-notify', ['--ready'], { env: environment }, (error) => {
      say(
        error === null
          ? 'sent the readiness notification to systemd; the unit needs NotifyAccess=all to receive it'
          : `cannot send the readiness notification to systemd: set Type=simple in the unit (${error.message.trim()})`,
      );
      resolve();
    });
  });
}
