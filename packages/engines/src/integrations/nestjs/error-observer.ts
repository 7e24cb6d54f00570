import type { CallHandler, ExecutionContext, NestInterceptor } from '@nestjs/common';
import { exchangeOf } from '../http/idempotency/exchange.ts';

type Results = ReturnType<CallHandler['handle']>;

/**
 * Shows the errors of controllers to the idempotency middleware, which otherwise sees only the response that Nest makes
 * of them. It would take the 429 of a failed call for a sign that nothing was done, and free the key.
 */
export class ErrorObserver implements NestInterceptor {
  intercept(context: ExecutionContext, next: CallHandler): Results {
    const results = next.handle();
    if (context.getType() !== 'http') return results;
    const response = context.switchToHttp().getResponse();
    const exchange = exchangeOf(response.raw ?? response);
    if (!exchange.hasSeenKey) return results;
    // This uses the application's own RxJS, on which Quorate does not depend.
    const Observable = results.constructor as new (subscribe: (observer: Observer) => unknown) => Results;
    return new Observable((observer) =>
      results.subscribe({
        next: (value) => observer.next(value),
        complete: () => observer.complete(),
        error(error) {
          exchange.noteError(error);
          observer.error(error);
        },
      }),
    );
  }
}

interface Observer {
  next(value: unknown): void;
  complete(): void;
  error(error: unknown): void;
}
