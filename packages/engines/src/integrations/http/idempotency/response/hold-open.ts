import type { IncomingMessage, ServerResponse } from 'node:http';

/** Allows for middleware that wraps `end` and does its own work first, such as saving a session. */
const FINISH_TIMEOUT_MS = 1000;

/**
 * Postpones closing the connection while a response is held back. Express closes it if a handler fails after
 * responding, and some handlers close it themselves. Without the middleware, the response would have been sent by then.
 *
 * @returns A function to call once the response has been ended.
 */
export function holdOpen({ httpVersionMajor, socket }: IncomingMessage, response: ServerResponse): () => void {
  // Serverless adapters create a fake socket, and pipelined requests share one.
  const isOwn = httpVersionMajor === 1 && typeof socket?.destroy === 'function' && !Object.hasOwn(socket, 'destroy');
  if (!isOwn) return () => {};
  const [destroySocket, destroyResponse] = [socket.destroy, response.destroy];
  let isDestroyed = false;
  socket.destroy = (error) => {
    isDestroyed = true;
    return error === undefined ? socket : destroySocket.call(socket, error);
  };
  let endArguments: unknown[] | undefined;
  socket.end = (...given: unknown[]) => {
    endArguments ??= given;
    return socket;
  };
  response.destroy = () => {
    isDestroyed = true;
    return response;
  };
  return () => {
    for (const name of ['destroy', 'end']) Reflect.deleteProperty(socket, name);
    response.destroy = destroyResponse;
    if (!isDestroyed && endArguments === undefined) return;
    const close = (): void => void (isDestroyed ? socket.destroy() : socket.end(...(endArguments!.splice(0) as [])));
    if (response.writableEnded) return close();
    response.once('finish', close);
    setTimeout(close, FINISH_TIMEOUT_MS).unref();
  };
}
