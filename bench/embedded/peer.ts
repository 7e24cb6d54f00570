/** An additional application process that holds a full replica. Usage: `node peer.js PORT SEEDS…` */
import { startNode } from 'quorate';

const [port, ...seeds] = process.argv.slice(2);
await startNode({ core: false, cluster: 'bench', port: Number(port), seeds });
process.send?.('ready');
