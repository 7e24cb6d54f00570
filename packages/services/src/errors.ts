/** The refusals of a balancer. No request has been sent when one of them is thrown. */
import { isIP } from 'node:net';
import { EngineError } from '@quorate/engines';

export function noInstances(service: string, tag: string | undefined): EngineError {
  const which = tag === undefined ? '' : ` with the tag ${JSON.stringify(tag)}`;
  const advice =
    service === 'localhost' || isIP(service) !== 0
      ? 'the URL or Host header must name a service, unless the proxy has --service'
      : 'run quorate services to see what is registered';
  const message = `service ${service} has no healthy instance${which}: ${advice}`;
  return new EngineError('unavailable', message, { reason: 'no-instances', outcome: 'not-applied' });
}

export function circuitOpen(service: string, retryAfterMs: number): EngineError {
  const message = `all instances of service ${service} are failing, so its circuit breaker is open`;
  return new EngineError('unavailable', message, { reason: 'circuit-open', outcome: 'not-applied', retryAfterMs });
}

export function tooManyServices(service: string, max: number): EngineError {
  const message = `cannot look up service ${service}: ${max} other services are being watched or looked up`;
  return new EngineError('unavailable', message, { reason: 'overloaded', outcome: 'not-applied' });
}

export function meshClosed(): EngineError {
  return new EngineError('closed', 'the mesh has been closed');
}
