import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { freePorts } from '../free-ports.ts';
import { OwnServer, program } from './own-server.fixture.ts';

/** Finds Consul in `QUORATE_CONSUL_BIN`, or on the `PATH` if that is unset. */
export function consulProgram(): string | undefined {
  const own = process.env['QUORATE_CONSUL_BIN'];
  return program('consul', own === undefined ? undefined : [own]);
}

/** A Consul development agent. It is both server and client, stores nothing on disk, and contacts no other machine. */
export class ConsulServer extends OwnServer {
  /** Starts an agent. `more` holds additional Consul settings. If it sets the ports, pass the HTTP `port` too. */
  static async start(path: string, more: object = {}, port?: number): Promise<ConsulServer> {
    const [http, server, lan, wan] = (await freePorts(4)) as [number, number, number, number];
    const consul = new ConsulServer(await OwnServer.place(path, port ?? http));
    const configuration = join(consul.directory, 'consul.json');
    const settings = {
      ...{ bind_addr: consul.host, client_addr: consul.host, node_name: 'one', disable_host_node_id: true },
      ...{ disable_update_check: true, disable_remote_exec: true, session_ttl_min: '1s' },
      ports: { http, server, serf_lan: lan, serf_wan: wan, dns: -1, grpc: -1 },
      limits: { http_max_conns_per_client: 2000 },
      ...more,
    };
    await writeFile(configuration, JSON.stringify(settings));
    consul.launch(path, ['agent', '-dev', '-config-file', configuration], { stdio: 'ignore' });
    await consul.#answering();
    return consul;
  }

  async #answering(): Promise<void> {
    for (let attempt = 0; attempt < 300; attempt++) {
      const url = `http://${this.host}:${this.port}/v1/health/node/one`;
      const nodes = await fetch(url).then(
        (response) => response.text(),
        () => '',
      );
      // Consul creates no sessions until the node's own health check is registered.
      if (nodes.includes('serfHealth')) return;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await this.stop();
    throw new Error('Consul did not respond within 15 s');
  }
}
