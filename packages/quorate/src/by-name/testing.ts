export * from '@quorate/engines/testing';
