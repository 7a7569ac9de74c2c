# Two cities lose power in turn at peak load.
# Kakao, October 2022: there was a fire in a data centre, and its power was switched off. KakaoTalk and Kakao Pay
# stopped for hours.
version: 1
name: city-power-loss-at-peak
cluster: {cities: 3x2, shards: 12}
load: {rate: 70%, warm-up: 2s}
faults:
  - {at: 5s, power-off: city:Shenzhen, for: 8s}
  - {after: 1, wait: 3s, power-off: city:Beijing, for: 4s}
expect: {collapse: never}
