export * from '@quorate/actors';
