import { connect, type Socket } from 'node:net';

/** Says lines, and hears bytes. */
export class Client {
  readonly #socket: Socket;
  #received = '';
  #wake: () => void = () => {};

  constructor(port: number) {
    this.#socket = connect(port, '127.0.0.1');
    this.#socket.setEncoding('latin1');
    this.#socket.on('data', (text: string) => {
      this.#received += text;
      this.#wake();
    });
  }

  /** The answers to some commands, as they came. */
  async send(...commands: readonly string[]): Promise<string> {
    const end = '$3\r\nend\r\n';
    this.#socket.write(`${[...commands, 'ECHO end'].join('\r\n')}\r\n`);
    while (!this.#received.endsWith(end))
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    const received = this.#received.slice(0, -end.length);
    this.#received = '';
    return received;
  }

  async close(): Promise<void> {
    this.#socket.destroy();
  }
}
