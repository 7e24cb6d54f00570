export * from '@quorate/scenarios/operations';
