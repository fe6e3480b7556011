# The password of the user postgres in both databases. Change it.
apiVersion: v1
kind: Secret
metadata:
  name: databases
stringData:
  password: change-me
