/** Stands in for the dashboard, which a node serves at this address, when the lab is served without a cluster. */
import { render } from 'preact';
import { PagesMenu } from '../parts/pages-menu.tsx';

render(
  <>
    <header>
      <h1>Quorate dashboard</h1>
      <PagesMenu open="live" />
    </header>
    <p class="problem" role="alert">
      <strong>No cluster found at this address.</strong> <code>npx quorate dev</code> starts a local cluster and prints
      its dashboard's address. The <a href="./">Raft simulation</a> works without a cluster.
    </p>
  </>,
  document.body,
);
