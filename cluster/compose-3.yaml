# Three nodes for Docker Compose. Their addresses must differ only in the last number, and be unused on the machine.
version: 1
shards: 12
replicas: 3
nodes:
  - {id: 1, city: Beijing, dataCentre: Beijing-A, address: 10.77.0.1}
  - {id: 2, city: Shanghai, dataCentre: Shanghai-A, address: 10.77.0.2}
  - {id: 3, city: Shenzhen, dataCentre: Shenzhen-A, address: 10.77.0.3}
