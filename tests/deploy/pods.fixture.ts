/** Plays the parts of the kubelet and cluster DNS for the objects that the API server has accepted. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { type Container, type ContainerHost, IMAGE } from './containers.fixture.ts';

export const NAMESPACE = 'default';
export const POLL = { timeout: 120_000, interval: 500 };

type ProbeName = 'startupProbe' | 'livenessProbe' | 'readinessProbe';
type Probes = Record<ProbeName, { httpGet: { path: string; port: string; scheme: string }; timeoutSeconds: number }>;

interface PodContainer extends Probes {
  readonly command?: string[];
  readonly args?: string[];
  readonly env: { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  readonly ports: { name: string; containerPort: number }[];
  readonly volumeMounts: { name: string; mountPath: string }[];
  readonly lifecycle?: { preStop: { sleep: { seconds: number } } };
}

interface PodSpec {
  readonly containers: [PodContainer];
  readonly volumes: { name: string; secret?: { secretName: string } }[];
  readonly securityContext: { runAsUser: number; runAsGroup: number };
  readonly terminationGracePeriodSeconds: number;
}

/** The fields that the tests read, of all kinds of object. */
export interface KubeObject {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly replicas: number;
    readonly minReadySeconds: number;
    readonly serviceName?: string;
    readonly clusterIP?: string;
    readonly publishNotReadyAddresses?: boolean;
    readonly selector: { readonly matchLabels?: object };
    readonly ports?: { readonly targetPort: string | number }[];
    readonly template: { readonly metadata: { readonly labels: object }; readonly spec: PodSpec };
  };
}

export const workloadOf = (objects: readonly KubeObject[]): KubeObject =>
  objects.find(({ kind }) => kind === 'StatefulSet' || kind === 'Deployment')!;

/** A pod of the workload among `objects`. A pod with the same name gets the same volumes. */
export class Pod {
  readonly container: Container;
  readonly #host: ContainerHost;
  readonly #spec: PodSpec;

  constructor(host: ContainerHost, objects: readonly KubeObject[], name: string, overrides: object = {}) {
    const { kind, spec } = workloadOf(objects);
    this.#host = host;
    this.#spec = spec.template.spec;
    const { containers, volumes, securityContext } = this.#spec;
    const [{ command, args, env, volumeMounts }] = containers;
    const names = objects
      .filter((object) => object.spec.clusterIP === 'None' && object.spec.publishNotReadyAddresses === true)
      .flatMap(({ metadata: { name: service } }) =>
        service === spec.serviceName ? `${name}.${service}.${NAMESPACE}.svc` : service,
      );
    const secretOf = (volume: string) => volumes.find((each) => each.name === volume)?.secret?.secretName;
    const isNode = kind === 'StatefulSet';
    this.container = host.start(names, (address) => {
      const fields = { 'metadata.name': name, 'metadata.namespace': NAMESPACE, 'status.podIP': address };
      const variables: Record<string, string> = {};
      const expand = (text: string) => text.replace(/\$\((\w+)\)/g, (all, variable) => variables[variable] ?? all);
      for (const { name, value, valueFrom } of env)
        variables[name] = valueFrom ? fields[valueFrom.fieldRef.fieldPath as keyof typeof fields] : expand(value!);
      return {
        hostname: name,
        command: [...(command ?? IMAGE.entrypoint), ...(args ?? (command ? [] : IMAGE.command))].map(expand),
        environment: { ...(isNode && IMAGE.environment), ...variables, ...overrides },
        user: `${securityContext.runAsUser}:${securityContext.runAsGroup}`,
        mounts: Object.fromEntries(volumeMounts.map((at) => [at.mountPath, secretOf(at.name) ?? `${at.name}-${name}`])),
        directory: isNode ? '' : 'deploy/application',
      };
    });
  }

  /** Returns a probe's HTTP status. Like the kubelet, it neither verifies nor presents a certificate. */
  async probe(name: ProbeName): Promise<number> {
    const [{ ports, [name]: probe }] = this.#spec.containers;
    const { scheme, port, path } = probe.httpGet;
    const { containerPort } = ports.find((each) => each.name === port)!;
    const url = `${scheme.toLowerCase()}://${this.container.address}:${containerPort}${path}`;
    const flags = ['--insecure', '--max-time', String(probe.timeoutSeconds), '-o', '/dev/null', '-w', '%{http_code}'];
    return Number((await this.#host.run(['curl', ...flags, url])).stdout);
  }

  async ready(): Promise<void> {
    for (const name of ['startupProbe', 'livenessProbe', 'readinessProbe'] as const)
      await expect.poll(() => this.probe(name), POLL).toBe(200);
  }

  /** Runs the preStop hook and stops the container within the grace period. Resolves with its exit status. */
  async delete(): Promise<number | null> {
    const hookSeconds = this.#spec.containers[0].lifecycle?.preStop.sleep.seconds ?? 0;
    await sleep(hookSeconds * 1000);
    return await this.container.stop((this.#spec.terminationGracePeriodSeconds - hookSeconds) * 1000);
  }
}
