import { render } from 'preact';
import { App } from './app.tsx';
import { ClusterPoll } from './cluster/cluster-poll.ts';
import { currentRoute } from './route.ts';

const cluster = new ClusterPoll();
cluster.start();

render(<App cluster={cluster} route={currentRoute()} />, document.body);
