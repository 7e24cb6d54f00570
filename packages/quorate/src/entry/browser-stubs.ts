/** Replaces `lazy.ts` in browsers, which have neither sockets nor files. See `browser` in package.json. */
const unavailable = (name: string, remedy: string): Error =>
  new Error(`${name} needs the sockets of Node.js, Deno or Bun, and is not available in a browser. ${remedy}`);

export function connect(): Promise<never> {
  return Promise.reject(unavailable('connect', 'Connect from your server, or use the HTTP API of the cluster.'));
}

export function startNode(): Promise<never> {
  return Promise.reject(unavailable('startNode', 'Start the node in a server process.'));
}
