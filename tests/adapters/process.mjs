/** Helpers for a child process that joins the cluster on the given port and runs actions on behalf of the test. */
import { setTimeout as pause } from 'node:timers/promises';
import { startNode } from 'quorate';

/** Starts the node and waits until it has discovered all others. */
export async function meet() {
  const [port, ...seeds] = process.argv.slice(2);
  const node = await startNode({ core: false, port: Number(port), seeds });
  while (node.members.length < seeds.length) await pause(20);
  return node;
}

/** @param {Record<string, (...args: any[]) => unknown>} actions */
export function serve(actions) {
  process.on('message', async (/** @type {any} */ { id, name, args }) => {
    try {
      process.send?.({ id, result: await actions[name]?.(...args) });
    } catch (error) {
      process.send?.({ id, error: String(error) });
    }
  });
  process.send?.({ id: 0 });
}
