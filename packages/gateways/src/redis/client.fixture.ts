import { connect, type Socket } from 'node:net';

/** A minimal client that sends inline commands and returns the raw replies. */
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

  /** Sends the commands as a pipeline, and returns all their replies. */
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
