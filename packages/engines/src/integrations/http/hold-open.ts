import type { IncomingMessage, ServerResponse } from 'node:http';

/** For middleware that has wrapped `end`, and does something of its own first, as that of sessions does. */
const ENDING_MS = 1000;

/**
 * Express, and handlers of errors, cut the connection of a handler that fails after its answer, and some handlers end it themselves. That would have left by then, were it not held back: so the cut waits. What this
 * gives is to be called when the answer has been ended.
 */
export function holdOpen({ httpVersionMajor, socket }: IncomingMessage, response: ServerResponse): () => void {
  // Adapters for serverless functions make up a socket; and requests that are pipelined share one.
  const isOwn = httpVersionMajor === 1 && typeof socket?.destroy === 'function' && !Object.hasOwn(socket, 'destroy');
  if (!isOwn) return () => {};
  const [ofSocket, ofResponse] = [socket.destroy, response.destroy];
  let isCut = false;
  socket.destroy = (error) => {
    isCut = true;
    return error === undefined ? socket : ofSocket.call(socket, error);
  };
  let ending: unknown[] | undefined;
  socket.end = (...given: unknown[]) => {
    ending ??= given;
    return socket;
  };
  response.destroy = () => {
    isCut = true;
    return response;
  };
  return () => {
    for (const name of ['destroy', 'end']) Reflect.deleteProperty(socket, name);
    response.destroy = ofResponse;
    if (!isCut && ending === undefined) return;
    const cut = (): void => void (isCut ? socket.destroy() : socket.end(...(ending!.splice(0) as [])));
    if (response.writableEnded) return cut();
    response.once('finish', cut);
    setTimeout(cut, ENDING_MS).unref();
  };
}
