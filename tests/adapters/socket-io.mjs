import { createServer } from 'node:http';
import { socketIoAdapter } from 'quorate/adapters/socket.io';
import { Server } from 'socket.io';
import { meet, serve } from './process.mjs';

const node = await meet();
const http = createServer();
const io = new Server(http, { adapter: socketIoAdapter(node) });
io.on('connection', (socket) => {
  const { name } = socket.handshake.auth;
  socket.data.name = name;
  socket.join(['all', name]);
});
io.on('who', (answer) => answer(process.pid));

await new Promise((resolve) => http.listen(0, '127.0.0.1', () => resolve(undefined)));
serve({
  port: () => /** @type {any} */ (http.address()).port,
  pid: () => process.pid,
  names: async (room) => (await io.in(room).fetchSockets()).map(({ data }) => data.name).sort(),
  send: (room, text) => void io.to(room).emit('news', text, Buffer.from([0, 255]), '\0b'),
  ask: async (room) => (await io.to(room).timeout(20_000).emitWithAck('question')).sort(),
  move: (from, to) => io.in(from).socketsJoin(to),
  others: async () => (await io.serverSideEmitWithAck('who')).sort(),
  inOrder: () => {
    for (const socket of io.sockets.sockets.values()) {
      io.in(socket.id).socketsJoin('briefly');
      io.to('briefly').emit('step', 1);
      void socket.leave('briefly');
      socket.emit('step', 2);
    }
  },
  countAsNewServer: async () => {
    const fresh = new Server(createServer(), { adapter: socketIoAdapter(node) });
    const { length } = await fresh.fetchSockets();
    await fresh.close();
    return length;
  },
  drop: (room) => io.in(room).disconnectSockets(),
});
