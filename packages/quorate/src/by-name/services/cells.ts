export * from '@quorate/services/cells';
