import { captureResume, type Resume } from '../async-context.ts';
import type { Call, CancelListener, Sink, Stage } from '../call.ts';
import { type Gate, GateWaiter } from './gate.ts';

const begin = (permitCall: PermitCall): void => permitCall.begin();

/** A call that acquires a permit from a `Gate`, queueing if necessary, and holds it until the inner stages finish. */
export class PermitCall extends GateWaiter implements Sink, CancelListener {
  readonly call: Call;
  readonly sink: Sink;
  readonly next: Stage;
  readonly gate: Gate;
  hasPermit = false;
  resume: Resume<PermitCall> | undefined = undefined;

  constructor(call: Call, sink: Sink, next: Stage, gate: Gate) {
    super();
    this.call = call;
    this.sink = sink;
    this.next = next;
    this.gate = gate;
  }

  /** Requests a permit. Returns false if the queue is full. */
  ask(): boolean {
    const entry = this.gate.ask(this);
    if (entry === 'entered') this.begin();
    else if (entry === 'waiting') {
      this.resume = captureResume(begin);
      this.call.listen(this);
    }
    return entry !== 'full';
  }

  override enter(): void {
    this.call.ignore(this);
    this.resume?.(this);
  }

  cancelled(reason: unknown): void {
    if (this.gate.giveUp(this)) this.sink.fail(reason);
  }

  begin(): void {
    this.hasPermit = true;
    if (this.call.isCancelled) return this.fail(this.call.reason);
    try {
      this.next.start(this.call, this);
    } catch (error) {
      // An inner policy threw while starting. Release the permit here unless the call has already settled.
      if (!this.hasPermit) throw error;
      this.fail(error);
    }
  }

  succeed(value: unknown): void {
    this.leave();
    this.sink.succeed(value);
  }

  fail(error: unknown): void {
    this.leave();
    this.sink.fail(error);
  }

  leave(): void {
    this.hasPermit = false;
    this.gate.leave();
  }
}
