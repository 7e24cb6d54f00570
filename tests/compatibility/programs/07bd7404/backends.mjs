/** Starts each backend on what a crash left there, or on a file of `quorate backup`. Later releases use it too. */
import { readFileSync } from 'node:fs';
import { Redis } from 'ioredis';
import mysql from 'mysql2/promise';
import { openBackend } from 'quorate/engines';
import { same, together } from '../support/checks.mjs';
import { configureCluster, newDatabase, quorate, serverUrl, startCluster } from '../support/servers.mjs';
import { TEXT } from '../support/values.mjs';
import { BASE_PORT } from './application.mjs';

/** Returns the parts for `runPart`. Each runs all `checks` concurrently, with a coordinator, the facts and the URL. */
export function backendsWith(checks, options) {
  async function resumeWork(url, facts) {
    const shared = await openBackend(url, options);
    await together(...checks.map((check) => check(shared, facts, url)));
    await shared.close();
  }

  async function postgres(directory, facts) {
    await resumeWork(await newDatabase('dumped', readFileSync(`${directory}/dump.sql`, 'utf8')), facts);
  }

  async function mariadb(directory, facts) {
    const restorer = await mysql.createConnection({ uri: serverUrl, multipleStatements: true });
    await restorer.query('create database app; use app');
    await restorer.query(readFileSync(`${directory}/dump.sql`, 'utf8')).finally(() => restorer.end());
    await resumeWork(`${serverUrl}/app`, facts);
  }

  const redis = (_, facts) => resumeWork(serverUrl, facts);

  const sqlite = (directory, facts) => resumeWork(`sqlite:${directory}/app.db`, facts);

  async function cluster(directory, facts) {
    const nodes = await startCluster(`${directory}/data`, BASE_PORT);
    const client = new Redis(nodes.ports(3)[1], '127.0.0.1');
    await together(
      resumeWork(`quorate://${nodes.endpoints}`, facts),
      client.get('greeting').then((text) => same('a key of Redis', text, TEXT)),
    );
    client.disconnect();
    await nodes.kill();
  }

  async function backup(directory, facts) {
    for (const file of configureCluster(`${directory}/data`, BASE_PORT))
      await quorate(['restore', `${directory}/quorate.backup`, '--config', file]);
    await cluster(directory, facts);
  }

  return { postgres, mariadb, redis, sqlite, cluster, backup };
}
