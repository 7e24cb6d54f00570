export * from './call-types.ts';
export * from './effects.ts';
export * from './journal.ts';
export * from './redrive.ts';
export * from './redrive-plan.ts';
export * from './replay.ts';
