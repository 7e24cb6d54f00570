/** Event types. The numbers are part of the digest and must never be reused. */
export const EventCode = {
  control: 1,
  timer: 2,
  turn: 3,
  segment: 4,
  datagram: 5,
  disk: 6,
  socket: 7,
  process: 8,
  fault: 9,
} as const;
export type EventCode = (typeof EventCode)[keyof typeof EventCode];

/** The `slot` of an event that is not scheduled. */
export const IDLE = -1;
/** The `slot` of an event that is due now. */
export const READY = -2;

/** An event at a point in virtual time. Subclasses hold their data in fields, which avoids allocating closures. */
export abstract class SimEvent {
  // The constructor creates these fields, because V8 is slow to define fields in a class that has many subclasses.
  declare readonly code: EventCode;
  /** The id of the node on which it happens, or -1 for the world itself. */
  declare readonly nodeId: number;
  /** The heap index, `IDLE` or `READY`. Managed by the queue. */
  declare slot: number;
  /** The scheduling order, which breaks ties and is part of the digest. Managed by the queue. */
  declare sequence: number;

  constructor(code: EventCode, nodeId: number) {
    this.code = code;
    this.nodeId = nodeId;
    this.slot = IDLE;
    this.sequence = 0;
  }

  abstract fire(): void;

  /** Returns a one-line description for the trace. */
  abstract describe(): string;
}

/** An event defined by a closure, for events too rare to need their own class. */
export class ActionEvent extends SimEvent {
  readonly #label: string;
  readonly #action: () => void;

  constructor(code: EventCode, nodeId: number, label: string, action: () => void) {
    super(code, nodeId);
    this.#label = label;
    this.#action = action;
  }

  override fire(): void {
    this.#action();
  }

  override describe(): string {
    return this.#label;
  }
}
