export * from '@quorate/scenarios/kv';
