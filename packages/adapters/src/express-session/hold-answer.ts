import type { IncomingMessage, ServerResponse } from 'node:http';

/**
 * `express-session` sends the head of an answer while it saves. A client that follows a redirect at once would find the session of before at another process, and might save
 * that again. So what is written meanwhile stays in the socket.
 */
export function holdAnswer(session: object, saved: Promise<void>): void {
  const { req } = session as { readonly req?: IncomingMessage & { readonly res?: ServerResponse } };
  // In HTTP/2 the socket is that of many requests; adapters for serverless functions make one up.
  const socket = req?.httpVersionMajor === 1 && req.res?.headersSent === false ? req.res.socket : undefined;
  if (typeof socket?.cork !== 'function') return;
  socket.cork();
  void saved.then(() => socket.uncork());
}
