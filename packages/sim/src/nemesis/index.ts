export * from './fault.ts';
export * from './minimise.ts';
export * from './nemesis.ts';
export * from './plan.ts';
export * from './profile.ts';
