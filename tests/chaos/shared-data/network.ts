/**
 * An isolated virtual network. Each machine is a network namespace on one of two bridges ("rooms"), which are joined by
 * one link. Nothing outside it is reachable.
 *
 *     a ─┐                 ┌─ d
 *     b ─┼─ left ══ right ─┴─ e
 *     c ─┘     (cable)
 */
import { execFileSync } from 'node:child_process';

export type Room = 'left' | 'right';

/** This subnet cannot clash with a real one, because the namespaces have no external route. */
const SUBNET = '10.77.0';

export class Network implements Disposable {
  readonly #name: string = `quorate-${process.pid}`;
  readonly #hosts: Map<string, string> = new Map();

  /** Throws if network namespaces cannot be created. */
  constructor() {
    this.#add(this.#name);
    try {
      for (const room of ['left', 'right']) {
        this.#inSwitchNamespace(`link add ${room} type bridge`);
        this.#inSwitchNamespace(`link set ${room} up`);
      }
      this.#inSwitchNamespace('link add cable type veth peer name socket');
      this.#inSwitchNamespace('link set cable master left up');
      this.#inSwitchNamespace('link set socket master right up');
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }

  /** The reason why network namespaces are unavailable here, or undefined if they work. */
  static get unavailableReason(): string | undefined {
    try {
      new Network()[Symbol.dispose]();
      return undefined;
    } catch (error) {
      return (error as Error).message.trim();
    }
  }

  /** Adds a machine to a room and returns its address. */
  attach(name: string, room: Room): string {
    const [host, address] = [`${this.#name}-${name}`, `${SUBNET}.${this.#hosts.size + 1}`];
    this.#hosts.set(name, host);
    this.#add(host);
    this.#inSwitchNamespace(`link add to-${name} type veth peer name eth0 netns ${host}`);
    this.#inSwitchNamespace(`link set to-${name} master ${room} up`);
    for (const command of ['link set lo up', `address add ${address}/24 dev eth0`, 'link set eth0 up'])
      ip(`-n ${host} ${command}`);
    return address;
  }

  /** Returns the command prefix that runs a program on a machine. */
  on(name: string): readonly string[] {
    return ['ip', 'netns', 'exec', this.#hosts.get(name)!];
  }

  /** Moves a machine to a room. */
  move(name: string, room: Room): void {
    this.#inSwitchNamespace(`link set to-${name} master ${room}`);
  }

  /** Partitions the network between the rooms. Packets are dropped silently until `heal()`. */
  cut(): void {
    this.#inSwitchNamespace('link set cable down');
  }

  heal(): void {
    this.#inSwitchNamespace('link set cable up');
  }

  [Symbol.dispose](): void {
    for (const host of [...this.#hosts.values(), this.#name]) ip(`netns delete ${host}`);
    this.#hosts.clear();
  }

  #add(host: string): void {
    ip(`netns add ${host}`);
  }

  #inSwitchNamespace(command: string): void {
    ip(`-n ${this.#name} ${command}`);
  }
}

function ip(command: string): void {
  execFileSync('ip', command.split(' '), { stdio: ['ignore', 'ignore', 'pipe'] });
}
